"""Services that a variant or override does not touch are not parsed again, and the result is the same."""

import sim

TWO = """\
scenario: two
services:
  web: {steps: [{cpu: 1ms}, {call: cart}], instances: 1}
  cart: {cpu: 2ms, drain: 5s}
traffic: {users: {to: web, arrivals: poisson(10/s)}}
variants:
  plain: {}
  more: {services: {web: {instances: 2}}}
  again: {services: {cart: {drain: 5s}}}
"""


def test_only_what_was_changed_is_read_again():
    scenario = sim.load_text(TWO, "two.yaml")
    plain, more, again = (form.services for form in scenario.forms.values())
    assert more["cart"] is plain["cart"] and more["web"].instances == 2
    assert again["web"] is plain["web"] and again["cart"] is not plain["cart"]
    changes = {"services.cart.cpu": "3ms"}
    changed, fresh = scenario.changed(changes), sim.load_text(TWO, "two.yaml", changes)
    assert changed.forms["more"].services["web"] is more["web"]
    assert (changed.models, changed.notes) == (fresh.models, fresh.notes)
    assert [note.place.split(":")[1] for note in changed.notes] == ["4", "9"]


def test_a_data_file_is_read_again(tmp_path):
    file, times = tmp_path / "two.yaml", tmp_path / "times.txt"
    file.write_text(TWO.replace("cpu: 2ms", "cpu: {empirical: {file: times.txt, unit: ms}}"))
    times.write_text("1\n3\n")
    scenario = sim.load(file)
    assert scenario.named_files == {str(times)}
    times.write_text("10\n30\n")
    assert scenario.changed({}).models == sim.load(file).models != scenario.models
