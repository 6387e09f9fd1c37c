"""The exceptions of the package."""


class Error(Exception):
    """The base of all errors. `code` is the one in vlog.h."""

    code = 0


class LibraryNotFound(Error):
    """libvlog.so.0 is missing or too old."""


class OutcomeUnknown(Error):
    """The call may have taken effect, or still may. Look at the log before you repeat it."""


class RequestForgotten(OutcomeUnknown):
    """The session has ended or has applied a higher number, so no retry can tell the request's outcome."""


class ResultDropped(Error):
    """The command was applied, but its result was too large to be kept for a retry."""


class NotDone(Error):
    """The call certainly had no effect."""


class Conflict(NotDone):
    """A conditional append found the log's tail elsewhere, at `tail`."""

    tail = 0


class Superseded(NotDone):
    """Another swap came first. Read the chain and decide again."""


class ProgramOutdated(NotDone):
    """The log needs a newer version of the state machine. A member should keep its node running."""


class InvalidArgument(NotDone, ValueError):
    """The call is wrong."""


class NotFound(NotDone):
    """The log, the consumer, the run or a member's data does not exist."""


class AlreadyExists(NotDone):
    """The directory or the address is in use, or a run's ID belongs to another workflow."""


class PermissionDenied(NotDone):
    """The certificate is not accepted, or lacks a permission."""


class Unavailable(NotDone):
    """Too few nodes answer. Try again."""


class Timeout(NotDone):
    """A call without effects ran out of time."""


class Closed(NotDone):
    """The store or the object is closed, or belongs to the parent of this process."""


class Failed(Error):
    """Raised by a workflow, it runs the undos. Raised by a step, it ends the step's tries.

    Run.step() raises it for a step without tries left, and Workflows.result() for a failed run.
    """


class Cancelled(Failed):
    """The run was cancelled."""


class Parked(Error):
    """The run waits for an operator, who corrects the cause and calls retry()."""


class Gap(Error):
    """The records from `begin` up to `end` cannot be read: they were trimmed, or `lost`."""

    def __init__(self, begin: int, end: int, lost: bool) -> None:
        super().__init__(begin, end, lost)
        self.begin = begin
        self.end = end
        self.lost = lost

    def __str__(self) -> str:
        return (f"the records {self.begin} to {self.end - 1} were {'lost' if self.lost else 'trimmed'}; "
                f"read from {self.end} to skip them")


UNKNOWN = 2
INVALID_ARGUMENT = 3
DEADLINE_EXCEEDED = 4
FAILED_PRECONDITION = 9
ABORTED = 10
_BY_CODE: dict[int, type[Error]] = {
    1: Closed, UNKNOWN: OutcomeUnknown, INVALID_ARGUMENT: InvalidArgument, DEADLINE_EXCEEDED: Timeout, 5: NotFound,
    6: AlreadyExists, 7: PermissionDenied, 14: Unavailable,
}
_BY_CAUSE: dict[int, type[Error]] = {1: RequestForgotten, 2: ResultDropped, 3: Superseded, 4: ProgramOutdated}


def of_code(code: int, text: str, tail: int | None = None, cause: int = 0) -> Error:
    error: Error
    if tail is None:
        error = _BY_CAUSE.get(cause, _BY_CODE.get(code, NotDone))(text)
    else:
        error = conflict = Conflict(text)
        conflict.tail = tail
    error.code = code
    return error


def invalid(text: str) -> Error:
    return of_code(INVALID_ARGUMENT, text)
