"""Translates the tests that pytest has collected, and their markers, into calls of kvorum_add_pytest (cmake/Pytest.cmake)."""

FLAGS = {"busy": "BUSY", "alone": "ALONE", "asan": "ASAN", "no_tsan": "NO_TSAN"}
OPTIONS = {"time_limit": "TIMEOUT", "etcd": "ETCD", "provides": "PROVIDES"}


def argument_of(item, marker_name, default=None):
    marker = item.get_closest_marker(marker_name)
    return marker.args[0] if marker else default


def part_of(item):
    return argument_of(item, "part", "ci")


def ctest_name(item):
    """FILE.FUNCTION, or FILE.ID for a parametrized test. CMake rejects a name that occurs twice."""
    prefix = argument_of(item, "ctest_prefix", item.path.stem.removesuffix("_test"))
    name = item.originalname.removeprefix("test_")
    # A parameter with a prefix of its own already has a unique name.
    if hasattr(item, "callspec") and not any(marker.name == "ctest_prefix" for marker in item.callspec.marks):
        name = item.callspec.id
    return f"{prefix}.{name}"


def cmake_call(item):
    words = [ctest_name(item), item.nodeid]
    words += [keyword for marker, keyword in FLAGS.items() if item.get_closest_marker(marker)]
    for marker, keyword in OPTIONS.items():
        if value := argument_of(item, marker):
            words += [keyword, value]
    if part_of(item) != "ci":
        words += ["PART", part_of(item)]
    if fixtures := [fixture for marker in item.iter_markers("needs") for fixture in marker.args]:
        words += ["NEEDS", *fixtures]
    return "kvorum_add_pytest(" + " ".join(f'"{word}"' for word in words) + ")\n"


def cmake_code(items):
    return "".join(cmake_call(item) for item in items if not item.get_closest_marker("registered_in_cmake"))
