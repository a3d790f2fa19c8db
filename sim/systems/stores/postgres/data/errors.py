"""The errors of PostgreSQL's statements, with the names that psycopg gives them."""

from sim.engine.processes.messages import CallError


class DatabaseError(CallError):
    """A statement has failed, and its transaction is rolled back."""

    sqlstate = "25P02"
    """PostgreSQL's error code."""


class SerializationFailure(DatabaseError):
    """The transaction conflicts with a concurrent one, and can be tried again."""

    sqlstate = "40001"


class DeadlockDetected(DatabaseError):
    """The transaction waited in a cycle of locks, and can be tried again."""

    sqlstate = "40P01"


class UniqueViolation(DatabaseError):
    """A row with that key, or with that value in a unique column, exists."""

    sqlstate = "23505"


class CharacterNotInRepertoire(DatabaseError):
    """A text contains a NUL character."""

    sqlstate = "22021"


class ProgramLimitExceeded(DatabaseError):
    """A key, or a value in a unique column, is too long for an index."""

    sqlstate = "54000"
