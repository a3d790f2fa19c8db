"""`help` and errors call each function by the name under which `sim` lists it."""

import inspect
import pickle
import pydoc

import pytest

import sim

FUNCTIONS = [name for name in dir(sim) if inspect.isfunction(getattr(sim, name))]


@pytest.mark.parametrize("name", FUNCTIONS)
def test_a_function_has_its_public_name(name: str) -> None:
    function = getattr(sim, name)
    assert pydoc.render_doc(function, renderer=pydoc.plaintext).splitlines()[2].startswith(f"{name}(")
    with pytest.raises(TypeError, match=rf"^{name}\(\) got an unexpected keyword"):
        function(no_such_argument=1)
    assert pickle.loads(pickle.dumps(function)) is function
