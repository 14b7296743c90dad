"""The scorer: a linear model over simple features of a match, which tells secrets from other assigned values."""
