"""The plot of queue backlog over time."""

import numpy as np
import pytest

import sim
from sim.core.errors import DsimError
from sim.ui.report.charts.lag import lag

AWAY = """
scenario: s
run: {duration: 20s, warmup: 0s}
stores: {jobs: {rabbitmq: {queues: {mail: {}}}}}
services:
  api: {steps: [{publish: jobs.mail}]}
  mailer: {io: 1ms, consume: {jobs.mail: {}}}
traffic: {users: {to: api, arrivals: constant(10/s)}}
failures: {away: {at: 5s, crash: mailer-1, for: 5s}}
variants: {called: {services: {api: {steps: [{call: mailer}]}}}, queued: {}}
"""


def test_the_lag_plot_shows_backlog_and_age_of_the_oldest_message() -> None:
    figure = lag(sim.run(sim.load_text(AWAY, "s.yaml"), replications=1))
    waiting, age = figure.axes
    assert waiting.get_title(loc="left") == "queued: up to 4.50 s behind"
    for axes, most in ((waiting, 45.0), (age, 4.4)):
        (line,) = axes.get_lines()
        assert np.max(line.get_ydata()) == pytest.approx(most, abs=1.0)


def test_the_lag_plot_reports_that_there_is_no_queue() -> None:
    plain = AWAY.replace("{publish: jobs.mail}", "{call: mailer}").replace(", consume: {jobs.mail: {}}", "")
    plain = plain.replace("stores: {jobs: {rabbitmq: {queues: {mail: {}}}}}\n", "")
    with pytest.raises(DsimError, match="no variant has a queue"):
        lag(sim.run(sim.load_text(plain, "s.yaml"), replications=1))
