"""The names of the built-in profiles, and the key `profile` that selects one."""

from pathlib import Path
from typing import Annotated

from sim.model.forms.fields import custom_parser_metadata, read_identifier
from sim.model.forms.parameters import IDENTIFIER_SCHEMA
from sim.model.forms.schemas import any_of, choices_schema

FOLDER = Path(__file__).parents[1] / "profiles" / "products"
BUILT_IN = tuple(sorted(file.stem for file in FOLDER.glob("*.yaml")))

ProfileName = Annotated[
    str, *custom_parser_metadata(read_identifier, any_of(choices_schema(*BUILT_IN), IDENTIFIER_SCHEMA))
]
"""A built-in profile, or an entry of the scenario's section `profiles`."""
