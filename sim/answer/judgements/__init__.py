"""The wording of outcomes, verdicts and claims."""
