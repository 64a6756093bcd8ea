# SPDX-License-Identifier: Apache-2.0
"""The kinds of panels of the dashboard. A panel has one unit, and its queries by legend."""
from collections.abc import Mapping, Sequence

from grafana_foundation_sdk.builders import common, dashboard, prometheus, stat, statetimeline, timeseries
from grafana_foundation_sdk.models import common as options
from grafana_foundation_sdk.models import dashboard as models

SOURCE = models.DataSourceRef(type_val="prometheus", uid="${datasource}")
Panel = stat.Panel | statetimeline.Panel | timeseries.Panel
States = Mapping[int, tuple[str, str]]  # the text and the color of each value


def describe(panel: Panel, title: str, help_text: str, queries: Mapping[str, str], instant: bool) -> None:
    panel.title(title).description(help_text).datasource(SOURCE)
    for number, (legend, expression) in enumerate(queries.items()):
        query = prometheus.Dataquery().expr(expression).legend_format(legend).ref_id(chr(ord("A") + number))
        panel.with_target(query.instant() if instant else query.range())


def names_of(states: States) -> list[models.ValueMapping]:
    return [models.ValueMap({str(value): models.ValueMappingResult(text, color)
                             for value, (text, color) in states.items()})]


def tile(title: str, unit: str, help_text: str, expression: str, *, color: str = "green",
         steps: Sequence[tuple[float, str]] = (), states: States | None = None,
         nothing: str = "-") -> stat.Panel:
    """The current value. From each of `steps` on, it has another color."""
    thresholds = [models.Threshold(None, color), *(models.Threshold(*step) for step in steps)]
    panel = (stat.Panel().unit(unit).span(4).height(4).no_value(nothing)
             .thresholds(dashboard.ThresholdsConfig().mode(models.ThresholdsMode.ABSOLUTE).steps(thresholds))
             .reduce_options(common.ReduceDataOptions().calcs(["lastNotNull"]))
             .color_mode(options.BigValueColorMode.VALUE).graph_mode(options.BigValueGraphMode.NONE))
    describe(panel, title, help_text, {title: expression}, instant=True)
    return panel.mappings(names_of(states)) if states else panel


def graph(title: str, unit: str, help_text: str, queries: Mapping[str, str]) -> timeseries.Panel:
    """Series whose legend starts with "limit" are dashed."""
    dashed = models.DynamicConfigValue("custom.lineStyle", {"fill": "dash", "dash": [10, 10]})
    panel = (timeseries.Panel().unit(unit).span(8).height(8).min(0).override_by_regexp("/^limit.*/", [dashed])
             .legend(common.VizLegendOptions().show_legend(True).display_mode(options.LegendDisplayMode.LIST)
                     .placement(options.LegendPlacement.BOTTOM))
             .tooltip(common.VizTooltipOptions().mode(options.TooltipDisplayMode.MULTI)
                      .sort(options.SortOrder.DESCENDING)))
    describe(panel, title, help_text, queries, instant=False)
    return panel


def timeline(title: str, help_text: str, queries: Mapping[str, str], states: States) -> statetimeline.Panel:
    panel = (statetimeline.Panel().unit("none").span(8).height(8).mappings(names_of(states))
             .merge_values(True).legend(common.VizLegendOptions().show_legend(False)))
    describe(panel, title, help_text, queries, instant=False)
    return panel
