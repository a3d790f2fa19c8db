"""The classes and messages of fakeredis that dsim uses as they are."""

from fakeredis._command_args_parsing import Int, Timeout
from fakeredis._commands import COMMANDS_WITH_SUB, Signature
from fakeredis._core import Database
from fakeredis._helpers import OK, NoResponse, SimpleError, SimpleString
from fakeredis._msgs import BAD_COMMAND_IN_PUBSUB_MSG, COMMAND_IN_SCRIPT_MSG, INDEX_NEGATIVE_ERROR_MSG, WRONGTYPE_MSG
from fakeredis.model import ExpiringMembersSet, Hash, XStream, ZSet

__all__ = [
    "BAD_COMMAND_IN_PUBSUB_MSG",
    "COMMANDS_WITH_SUB",
    "COMMAND_IN_SCRIPT_MSG",
    "INDEX_NEGATIVE_ERROR_MSG",
    "OK",
    "WRONGTYPE_MSG",
    "Database",
    "ExpiringMembersSet",
    "Hash",
    "Int",
    "NoResponse",
    "Signature",
    "SimpleError",
    "SimpleString",
    "Timeout",
    "XStream",
    "ZSet",
]
