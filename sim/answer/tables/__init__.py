"""The tables of incidents, *Over time* and *Resources*. Their figures are those of `Results.select`.

- `figure_text`: Format shares and times.
- `time_axis`: Divide the time into phases: at written times, or into equal parts.
- `incident_cases`: Match the incidents of all runs, so that the variants can stand side by side.
- `incident_rows`, `incident_table`: The impacts of one incident on each flow and queue, and their wording.
- `figures`: Read one cell of `select`, and format it.
- `flows`: The flows with their endpoints and regions, and which of them are harmed.
- `instances`: Find instances that get more calls than their peers, or fail, or are slow.
- `calculated_demand`: Match the demand that `dsim explain` calculates to the resources, for the JSON.
- `holders`: Name the flow that holds a resource.
- `saturated`: Name the saturated resources.
- `over_time`, `resources`: Choose the rows of each table, and format them.
- `tables`: All tables, for one variant or several.
"""

from sim.answer.tables.tables import Tables

__all__ = ["Tables"]
