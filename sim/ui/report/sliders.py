"""Sliders for notebooks whose result is an ordinary cell output.

`ipywidgets.interact` shows its result in an Output widget. Such a result is not saved with the notebook, so GitHub
shows nothing, and `nbconvert --execute` sometimes waits for the widget until its timeout.
"""

from collections.abc import Callable
from contextlib import redirect_stdout
from io import StringIO
from typing import Any


def interact(function: Callable[..., object], **sliders: Any) -> None:
    """Show ipywidgets sliders, and below them what `function` prints and returns for their values.

    The function runs once immediately, and again whenever a slider is released at a new value.

    Args:
        sliders: a widget, such as `IntSlider(90, min=10, max=98)`, for each keyword argument of the function.
    """
    from IPython.display import display  # an optional dependency, which every notebook has

    def evaluate() -> tuple[str, object]:
        with redirect_stdout(StringIO()) as printed:
            result = function(**{name: slider.value for name, slider in sliders.items()})
        return printed.getvalue().rstrip(), result

    def update_outputs(_change: object) -> None:
        text_output.update({"text/plain": "Simulating …"}, raw=True)
        try:
            text, result = evaluate()
        except Exception as error:  # a callback's traceback would go to the browser's log, where nobody looks
            text, result = f"{type(error).__name__}: {error}", None
        text_output.update({"text/plain": text}, raw=True)
        result_output.update({"text/plain": ""} if result is None else result, raw=result is None)

    for name, slider in sliders.items():
        slider.description, slider.continuous_update = slider.description or name, False
        display(slider)
    text, result = evaluate()
    text_output = display({"text/plain": text}, raw=True, display_id=True)
    result_output = display({"text/plain": ""} if result is None else result, raw=result is None, display_id=True)
    for slider in sliders.values():
        slider.observe(update_outputs, "value")
