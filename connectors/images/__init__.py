"""Container images in registries, as the OCI distribution and image specifications describe them."""
