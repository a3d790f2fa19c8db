"""Profiles: the defaults of a product, as ordinary scenario keys.

- `products`: One data file for each built-in profile.
- `catalog`: Read the built-in profiles, and find a profile by its name.
- `refusals`: Note the values that the real product would refuse. `accepted.yaml` has the limits of other products.
- `merging`: Put the keys of profiles under those of the services that name them.
"""
