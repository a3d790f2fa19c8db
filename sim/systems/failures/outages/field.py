"""The pydantic field for the key `outages`."""

from typing import Annotated, Any

from pydantic import ValidationInfo

from sim.core.errors import DsimError
from sim.model.forms import MistakeError, inside
from sim.model.forms.base import validate_form
from sim.model.forms.fields import custom_parser_metadata, scenario_folder
from sim.model.forms.named_files import resolve_allowed_file
from sim.systems.failures.outages.form import OutagesForm
from sim.systems.failures.outages.record import OutageRecord


def _read_outages(value: Any, info: ValidationInfo) -> OutageRecord:
    from sim.systems.failures.outages.reader import read_record  # few scenarios name a file of outages

    form = validate_form(OutagesForm, value, info.context)
    with inside(*(() if isinstance(value, str) else ("file",))):
        path = resolve_allowed_file(form.file, scenario_folder(info))
    try:
        return read_record(path, form)
    except DsimError as error:
        # A located problem gets no example of the key appended, which would not help with a row of the file.
        with inside():
            raise MistakeError(str(error)) from None


OutagesField = Annotated[OutageRecord, *custom_parser_metadata(_read_outages, OutagesForm.schema_part())]
