/* A writer has three batches under way while its log is swapped (protocols 4.2). Requests come late,
 * twice or never, answers are lost, the seal ends the segment anywhere between what is committed and
 * what is stored, and somebody trims it. Each batch has to be in the log at most once, in the order
 * of the calls, and just there where its writer is told that it is.
 *
 * The old loglet is what seal.pml shows it to be; the next one does not fail. */

/* RUN */

/* BUG_NO_WRITERS_TABLE      times <= 1     a batch that comes again is stored again */
/* BUG_NO_PREDECESSOR        at > before    a batch overtakes one that was lost */
/* BUG_UNKNOWN_IS_ABSENT     times <= 1     sent again without a look */
/* BUG_SEALED_OF_A_REPEAT    times <= 1     "not stored" is believed of a second attempt */
/* BUG_SCAN_FROM_NEWER_TAIL  times <= 1     not from the tail that was known when it was first sent */
/* BUG_TRIMMED_IS_ABSENT     times <= 1     */
/* BUG_SCAN_BEYOND_THE_END   told[b] == at  what the chain has left out counts */
/* BUG_NEWER_FIRST           at > before    */

#define BATCHES 3
#define ROOM 6
#define UNKNOWN 255

/* The old loglet: the number of the batch at each offset. */
byte held[ROOM];
byte stored, committed, trimmed;
bool sealed;

/* The chain: another segment follows at `end`. */
bool passed;
byte end;

/* AppenderCore. Batches and places count from 1. */
byte sent;
byte attempts[BATCHES + 1];
byte flying[BATCHES + 1];  /* requests on their way */
byte sent_at[BATCHES + 1];
byte told[BATCHES + 1];    /* its place, or UNKNOWN; 0: nothing yet */
bool absent[BATCHES + 1];  /* certainly not in the old segment */
byte again[BATCHES + 1];   /* its place in the next one */

byte b, i, begin, at, times, before;

/* Where batch n is in [from, to) of the old loglet, and how often. */
inline Find(n, from, to) {
  at = 0; times = 0; i = from;
  do
  :: i < to -> if :: held[i] == n -> at = i + 1; times++ :: else fi; i++
  :: else -> break
  od
}

inline Forget() { b = 0; i = 0; at = 0; times = 0 }

/* AppenderCore::NextSend */
inline Send() { sent++; sent_at[sent] = committed; attempts[sent] = 1; flying[sent] = 1 }

/* SequencerCore and AppliedCore ask their WritersTable; AppendOutbox::Refuse judges "sealed". */
inline Arrive() {
  flying[b]--;
  Find(b, 0, stored);
#ifdef BUG_NO_WRITERS_TABLE
  times = 0;
#endif
  if
  :: sealed ->
#ifdef BUG_SEALED_OF_A_REPEAT
     absent[b] = true
#else
     absent[b] = (attempts[b] == 1)
#endif
  :: !sealed && times == 0 ->
#ifdef BUG_NO_PREDECESSOR
     times = 1;
#else
     Find(b - 1, 0, stored);
#endif
     if :: b == 1 || times > 0 -> held[stored] = b; stored++ :: else fi
  :: else
  fi
}

/* Appender::Resolve and FindBatches */
inline Resolve() {
#ifdef BUG_SCAN_FROM_NEWER_TAIL
  sent_at[b] = committed;
#endif
  begin = (sent_at[b] > trimmed -> sent_at[b] : trimmed);
#ifdef BUG_SCAN_BEYOND_THE_END
  Find(b, begin, stored);
#else
  Find(b, begin, end);
#endif
#ifndef BUG_TRIMMED_IS_ABSENT
  if :: at == 0 && sent_at[b] < trimmed -> at = UNKNOWN :: else fi;
#endif
#ifndef BUG_UNKNOWN_IS_ABSENT
  told[b] = at
#endif
}

active proctype Log() {
  byte tail;
  do
  :: atomic { sent < BATCHES -> Send() }
  :: atomic {
       sent > 0 -> select(b : 1 .. sent);
       if
       /* AppendQueue sends again what has no answer. */
       :: told[b] == 0 && !absent[b] && attempts[b] == 1 -> attempts[b]++; flying[b]++
       :: flying[b] > 0 -> Arrive()
       /* AppenderCore::OnResult */
       :: told[b] == 0 && !absent[b] -> Find(b, 0, committed); told[b] = at
       :: skip
       fi;
       Forget()
     }
  :: atomic { !sealed && committed < stored -> committed++ }
  /* SharedLog::Trim */
  :: atomic { trimmed < (passed -> end : committed) -> trimmed++ }
  /* Reconfigurer::SealAndExtend */
  :: sealed = true
  :: atomic { sealed && !passed -> select(end : committed .. stored); passed = true }
  /* SegmentLoglet::Flush: no answer counts any more. */
  :: passed -> break
  od;

  atomic {
    for (b : 1 .. sent) {
      if :: told[b] == 0 && !absent[b] -> Resolve() :: else fi
    }
    /* AppenderCore::Enter, then NextSend again. */
    tail = end;
#ifdef BUG_NEWER_FIRST
    for (b : sent + 1 .. BATCHES) { tail++; again[b] = tail; told[b] = tail }
#endif
    for (b : 1 .. BATCHES) {
      if :: told[b] == 0 -> tail++; again[b] = tail; told[b] = tail :: else fi
    }

    for (b : 1 .. BATCHES) {
      Find(b, 0, end);
      if :: again[b] > 0 -> at = again[b]; times++ :: else fi;
      assert(times <= 1);
      if :: told[b] != UNKNOWN -> assert(told[b] == at) :: else fi;
      if :: at > 0 -> assert(at > before); before = at :: else fi
    }
  }
}
