"""The classes of all commands. They add headings and examples to the help, and name options that have no effect."""

from __future__ import annotations

import click
from click.core import ParameterSource

_OPTION_COLUMNS = 24


def name_of(context: click.Context) -> str:
    """Return a command's name without that of the program, such as `baseline create`."""
    above = context.parent
    own = str(context.command.name)
    return f"{name_of(above)} {own}" if above and isinstance(above.command, Command) else own


class Command(click.Command):
    """A command of Gossip. The tables that it uses are imported only when they are needed."""

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the subcommands, the examples, and the options under their headings."""
        from gossip.flows.cli.examples import write_examples
        from gossip.flows.cli.headings import sections

        if isinstance(self, click.Group):
            with formatter.section("Commands"):
                formatter.write_dl([(name, one.get_short_help_str(200)) for name, one in self.commands.items()])
        write_examples(name_of(ctx), formatter)
        for heading, rows in sections(name_of(ctx), ctx).items():
            with formatter.section(heading):
                formatter.write_dl(rows, col_max=_OPTION_COLUMNS)

    def invoke(self, ctx: click.Context) -> object:
        """Name the typed options that have no effect, and run the command."""
        # A scan does this itself, once it has read the settings file.
        if self.name != "scan" and (flags := typed_flags(ctx)):
            from gossip.flows.cli.idle import say_idle

            inherited = {key: value for key, value in ctx.parent.params.items() if value} if ctx.parent else {}
            say_idle(
                name_of(ctx), flags, {key: value or inherited.get(key, value) for key, value in ctx.params.items()}
            )
        return super().invoke(ctx)


class Group(Command, click.Group):
    """A command with subcommands."""

    command_class = Command


def typed_flags(context: click.Context) -> dict[str, str]:
    """Return the flags of each typed option by its name, in the notation of `Option.flags`."""
    return {
        str(one.name): "/".join((" ".join(one.opts), *one.secondary_opts))
        for one in context.command.params
        if isinstance(one, click.Option) and context.get_parameter_source(str(one.name)) is ParameterSource.COMMANDLINE
    }
