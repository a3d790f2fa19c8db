"""dsim in notebooks: the live `page` in a cell, its `widget`, and the `diagram` of a scenario."""
