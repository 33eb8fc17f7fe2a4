"""The command line: ROLE STORE [VARIATION]... [DESIGN=OPERATION]..."""

import sys

ROLE, STORE, *_WORDS = sys.argv[1:]

# The name of each operation's design.
OPERATIONS = {word.split("=")[1]: word.split("=")[0] for word in _WORDS if "=" in word}


def has(variation: str) -> bool:
    return variation in _WORDS
