/* Two reconfigurers seal one sequencer loglet at once and write the chain, while its sequencer, which
 * has heard of nothing, goes on storing and acknowledging, and others read and check the tail
 * (protocols 4.1, 4.3 and 6.2; rules R1 to R6 of docs/internals/races.md).
 *
 * Three log servers, W = 2 and S = 2; a server that a reconfigurer never asks is one that is down.
 * Offsets stand for records, which the sequencer has assigned from the start. */

/* RUN -DREADER      */
/* RUN -DTAIL_CHECK  */

/* BUG_TAIL_BEFORE_SEAL       acked <= end       R1 */
/* BUG_LOWEST_TAIL            acked <= end       R2 */
/* BUG_NO_REPAIR              Copies(end) >= W   R2 */
/* BUG_CHAIN_WITHOUT_VERSION  !passed            R3 */
/* BUG_SEALED_STORES          acked <= end       R4 */
/* BUG_SEALED_ANSWERS_AGAIN   acked <= end       R5 */
/* BUG_SEALED_TAIL_IS_PROOF   told <= end        R6 and race 43, with -DTAIL_CHECK */
/* BUG_OLDER_ROUND            tail >= before     race 44, with -DTAIL_CHECK */
/* BUG_ONE_COPY_IS_ENOUGH     acked <= end       */
/* BUG_REPAIR_RAISES_KNOWN    shown <= end       with -DREADER */
/* BUG_READER_BELIEVES_TAIL   shown <= end       with -DREADER */

#define W 2
#define S 2
#define RECORDS 2

/* LogServerState, of each log server. */
byte durable[3];
bool sealed[3];
byte known; /* the highest known tail that any of them tells */

/* ServerFlowCore::acked: what the sequencer hears from each server, however late. */
byte heard[3];

/* What was promised: records acknowledged, and told as the tail. */
byte acked, told;

/* The chain: another segment follows this one, which ends at `end`. */
bool passed;
byte end;

#define Copies(n) ((durable[0] >= n) + (durable[1] >= n) + (durable[2] >= n))
#define Heard(n) ((heard[0] >= n) + (heard[1] >= n) + (heard[2] >= n))
#define Has(set, i) ((set >> i) & 1)
#define Count(set) (Has(set, 0) + Has(set, 1) + Has(set, 2))
#define Max(a, b) (a > b -> a : b)
#define Min(a, b) (a < b -> a : b)

/* LogServerCore::Step(StoreRequest): one more record, durable before it is answered. */
inline Store(i) {
  atomic {
#ifdef BUG_SEALED_STORES
    durable[i] < RECORDS ->
#else
    !sealed[i] && durable[i] < RECORDS ->
#endif
    durable[i]++;
    heard[i] = durable[i]
  }
}

/* A zombie as soon as one server is sealed: it goes on with the others. */
active proctype Sequencer() {
end_sequencer:
  do
  :: Store(0)
  :: Store(1)
  :: Store(2)
#ifdef BUG_SEALED_ANSWERS_AGAIN
  /* LogServerCore::AnswerStores says "sealed" to a writer, whatever it holds. */
  :: atomic { heard[0] < durable[0] -> heard[0] = durable[0] }
  :: atomic { heard[1] < durable[1] -> heard[1] = durable[1] }
#endif
#ifdef BUG_ONE_COPY_IS_ENOUGH
  :: atomic { Heard(acked + 1) >= W - 1 ->
#else
  :: atomic { Heard(acked + 1) >= W -> /* SequencerCore::Commit */
#endif
       acked++;
       assert(!passed || acked <= end)
     }
#ifdef READER
  :: atomic { known < acked -> known = acked } /* LogServerState::Learn, sealed or not */
#endif
  od
}

/* SealCore::OnSealReply: one answer both seals and tells the tail. */
inline Seal(i) {
  atomic {
    !Has(answered, i) ->
#ifndef BUG_TAIL_BEFORE_SEAL
    sealed[i] = true; /* LogServerCore::EnsureSeal */
#endif
    answered = answered | (1 << i);
    if
    :: repairing /* SealCore::ChooseTail is over */
#ifdef BUG_LOWEST_TAIL
    :: !repairing -> tail = (Count(answered) == 1 -> durable[i] : Min(tail, durable[i]))
#else
    :: !repairing -> tail = Max(tail, durable[i])
#endif
    fi
  }
}

/* RepairCore::WriteBatches, to sealed servers alone. */
inline Repair(i) {
  atomic {
    repairing && Has(answered, i) && durable[i] < tail ->
    durable[i]++;
#ifdef BUG_REPAIR_RAISES_KNOWN
    known = Max(known, durable[i])
#endif
  }
}

#define Holds(i) (Has(answered, i) && durable[i] >= tail)

active [2] proctype Reconfigurer() {
  byte answered, tail;
  bool repairing;
  do
  :: Seal(0) /* SealCore::SendSeals */
  :: Seal(1)
  :: Seal(2)
  :: atomic { !repairing && Count(answered) >= S -> repairing = true } /* SealCore::BeginRepair */
  :: Repair(0)
  :: Repair(1)
  :: Repair(2)
#ifdef BUG_NO_REPAIR
  :: repairing -> break
#else
  :: repairing && Holds(0) + Holds(1) + Holds(2) >= W -> break /* RepairCore::Advance */
#endif
  od;
#ifdef BUG_TAIL_BEFORE_SEAL
  atomic {
    sealed[0] = sealed[0] || Has(answered, 0);
    sealed[1] = sealed[1] || Has(answered, 1);
    sealed[2] = sealed[2] || Has(answered, 2)
  };
#endif
  atomic { /* Reconfigurer::ExtendTo, LogContext::CompareAndSet */
    if
#ifndef BUG_CHAIN_WITHOUT_VERSION
    :: passed /* superseded */
    :: !passed ->
#else
    :: true ->
#endif
       assert(!passed);
       passed = true;
       end = tail;
       assert(Copies(end) >= W);
       assert(acked <= end);
       assert(told <= end)
    fi;
    answered = 0;
    tail = 0;
    repairing = false
  }
}

#ifdef READER
/* Reader::TryNext. Known tails only grow, so what was shown is at most what may be shown now. */
active proctype Reader() {
  byte shown;
end_reader:
  do
#ifdef BUG_READER_BELIEVES_TAIL
  :: atomic { passed -> shown = durable[0]; assert(shown <= end); shown = 0 }
#endif
  /* Of an open segment up to a known tail; with an old chain also of this one after its end. */
  :: atomic { passed -> shown = known; assert(shown <= end); shown = 0 }
  od
}
#endif

#ifdef TAIL_CHECK
#define Highest Max(word[0], Max(word[1], word[2]))
/* The second largest; a silent server counts as 0. */
#define Middle Max(Min(word[0], word[1]), Min(Max(word[0], word[1]), word[2]))

/* TailCheckCore::OnWord */
inline Ask(i) {
  atomic {
    if
#ifndef BUG_SEALED_TAIL_IS_PROOF
    :: sealed[i] -> goto over /* somebody helps to seal, and the chain tells the end */
    :: !sealed[i] && (!Has(words, i) || word[i] < durable[i]) ->
#else
    :: !Has(words, i) || word[i] < durable[i] ->
#endif
       words = words | (1 << i);
       word[i] = durable[i]
    fi;
    /* TailCheckCore::Judge: a silent server may hold anything. The smallest bound stays. */
    if
    :: Count(words) == 2 -> bound = Min(bound, Highest)
    :: Count(words) == 3 -> bound = Min(bound, Middle)
    :: else
    fi
  }
}

active proctype TailCheck() {
  byte word[3];
  byte words, before, tail;
  byte bound = RECORDS + 1;
#ifdef BUG_OLDER_ROUND
  word[0] = durable[0];
  word[1] = durable[1];
  words = 3;
  bound = Highest;
#endif
  before = acked; /* TailChecks::Join: only a round that begins after the call */
  do
  :: Ask(0)
  :: Ask(1)
  :: Ask(2)
  :: atomic {
       Middle >= bound -> tail = Middle; /* what W have */
       assert(tail >= before);
       told = tail;
       assert(!passed || told <= end);
       break
     }
  od;
over:
  atomic {
    word[0] = 0;
    word[1] = 0;
    word[2] = 0;
    words = 0;
    bound = 0;
    before = 0;
    tail = 0
  }
}
#endif
