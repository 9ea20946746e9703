import { createHash } from 'node:crypto';
import type { ClusterRow, ClusterState } from '../clusters/cluster-row.ts';
import type { ErrorCode } from '../core/declare-error.ts';
import { quote } from '../core/shell.ts';
import { visible } from '../core/terminal-text.ts';
import { count, oneLine } from '../core/wording.ts';
import { compareVersions, parseVersion } from '../k3s/rules/version.ts';
import { bundledScript } from './clusters-page/bundled-script.ts';
import type { PageData } from './clusters-page/controls.ts';
import type { PageCluster } from './clusters-page/filter.ts';
import { clustersPageStyle } from './clusters-page/style.ts';
import { stateOrder, stateWords } from './clusters-states.ts';
import { htmlStyle } from './html-style.ts';
import { safeJson } from './json.ts';

const style = htmlStyle + clustersPageStyle;

/** The clusters as `fleet status --all` found them: one self-contained page that filters and sorts them in the browser, without a server. */
export function clustersPage(rows: readonly ClusterRow[], at: Date): string {
  const failed = rows.filter(({ state }) => state === 'failed').length;
  const title =
    failed === 0 ? count(rows.length, 'cluster') : `${failed} of ${count(rows.length, 'cluster')} failed`;
  const time = at.toISOString();
  const script = bundledScript();
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; script-src '${digest(script)}'">
<title>fleet: ${title}</title>
<style>${style}</style>
<main>
<header>
<h1>Clusters</h1>
<p>As of ${time.slice(0, 10)} ${time.slice(11, 16)} UTC</p>
<ul class="tiles" id="states" aria-label="Filter by state"></ul>
</header>
<noscript><p>This page needs JavaScript to list the clusters. It loads nothing from anywhere.</p></noscript>
<div class="tools" role="search">
<label>Search <input type="search" id="search" placeholder="name, label, error …" autocomplete="off" spellcheck="false"></label>
<details id="more"><summary id="fold">Filters and order</summary><div id="choosers"><label class="by" id="by">Sort by <select id="sort"></select></label></div></details>
</div>
<div class="line"><p role="status" id="found"></p><button type="button" id="clear" hidden>Clear filters</button></div>
<p id="nothing" hidden>No cluster matches all filters.</p>
<div role="table" id="table" aria-label="Clusters">
<div role="rowgroup" id="heads"><div role="row" id="head" aria-rowindex="1"></div></div>
<div role="rowgroup" id="rows"></div>
</div>
</main>
<script type="application/json" id="data">${inScript(pageData(rows))}</script>
<script>${script}</script>
</html>
`;
}

function digest(script: string): string {
  return `sha256-${createHash('sha256').update(script).digest('base64')}`;
}

/** JSON that cannot end the element that contains it. */
function inScript(data: PageData): string {
  return safeJson(data).replaceAll('<', '\\u003c');
}

function pageData(rows: readonly ClusterRow[]): PageData {
  const clusters = rows.map(pageCluster).sort((a, b) => inOrder.compare(a.name, b.name));
  // These states are always offered, so that a link to `#state=failed` works even if no cluster has failed.
  const present = new Set<ClusterState>(['failed', 'changed', 'well', ...rows.map(({ state }) => state)]);
  return {
    clusters,
    states: stateOrder.filter((state) => present.has(state)).map((state) => stateWords[state]),
    versions: [...new Set(clusters.flatMap(({ versions }) => versions))].sort(newestFirst),
  };
}

function pageCluster(row: ClusterRow): PageCluster {
  const { nodes, drift, fault } = row;
  return {
    name: oneLine(row.name),
    state: stateWords[row.state],
    inventory: oneLine(row.inventory),
    flags: [
      `-i ${quote(oneLine(row.inventory))}`,
      ...(row.isOneOfSeveral === true ? [`--cluster ${quote(oneLine(row.name))}`] : []),
    ].join(' '),
    labels: Object.fromEntries(
      Object.entries(row.labels).map(([name, value]) => [oneLine(name), oneLine(value)]),
    ),
    versions: row.versions.map(oneLine),
    nodes,
    drift,
    fault: fault && {
      code: oneLine(fault.code) as ErrorCode,
      message: visible(fault.message),
      fix: fault.fix && visible(fault.fix),
      host: fault.host && oneLine(fault.host),
      step: fault.step && oneLine(fault.step),
      where: fault.where && { ...fault.where, file: oneLine(fault.where.file) },
    },
  };
}

const inOrder = new Intl.Collator('en', { numeric: true });

/** Invalid versions sort last. */
function newestFirst(a: string, b: string): number {
  const [first, second] = [parseVersion(a), parseVersion(b)];
  if (first === undefined || second === undefined)
    return Number(first === undefined) - Number(second === undefined);
  return compareVersions(second, first);
}
