import { HostVariables } from '../../ansible/inventory/host-variables.ts';
import { wordsInProject, wordsInTemplates } from '../../ansible/inventory/names-in-use.ts';
import { formatPlace } from '../../core/errors.ts';
import { ifReadable } from '../../core/or-else.ts';
import type { Fleet, Host } from '../../engine/fleet.ts';
import { type Typo, variableTypo } from './error-codes.ts';
import type { SharedFindings } from './shared-findings.ts';
import { invalidValueReason, isForeignName, suggestedVariable } from './variable-check.ts';
import { variableProblem } from './variable-problem.ts';

/**
 * Warns of variables whose names are close to a fleet variable. Only if renaming them would help: nothing else uses the name, it is a
 * variable of these hosts and of no others, and fleet accepts its value.
 */
export function warnOfTypos(fleet: Fleet, hosts: readonly Host[], findings: SharedFindings): void {
  const found = hosts.flatMap((host) =>
    host.vars.names().flatMap((name) => {
      const meant = suggestedVariable(name);
      return meant !== undefined && mayBeRenamed(host, name, meant) ? [{ host, name, meant }] : [];
    }),
  );
  if (found.length === 0) return;
  const templates = wordsInTemplates(fleet);
  const elsewhere = placesElsewhere(fleet, new Set(hosts), new Set(found.map(({ name }) => name)));
  const unused = found.filter(
    ({ host, name }) => !templates.has(name) && !elsewhere.has(placeKey(host, name)),
  );
  if (unused.length === 0) return;
  const definingFiles = new Set(unused.flatMap(({ host, name }) => host.vars.where(name)?.file ?? []));
  const project = wordsInProject(fleet.sources, definingFiles);
  for (const { host, name, meant } of unused) {
    if (project.has(name)) continue;
    const problem = variableTypo({ name, meant, kind: kindOf(host, name, meant) });
    findings.report('warning', variableProblem(host, name, problem));
  }
}

function mayBeRenamed({ vars }: Host, name: string, meant: string): boolean {
  if (isForeignName(name) && vars.has(meant)) return false;
  return (
    invalidValueReason(
      meant,
      ifReadable(() => vars.get(name)),
    ) === undefined
  );
}

function kindOf({ vars }: Host, name: string, meant: string): Typo['kind'] {
  if (isForeignName(name)) return 'of-other-tool';
  const isAlsoSet =
    vars instanceof HostVariables && vars.layers.some((layer) => layer.has(name) && layer.has(meant));
  return isAlsoSet ? 'also-set' : 'misspelt';
}

/**
 * The source positions of these variables for hosts outside the cluster. Connection variables are skipped: they mean the same for all
 * hosts.
 */
function placesElsewhere(
  fleet: Fleet,
  inside: ReadonlySet<Host>,
  names: ReadonlySet<string>,
): ReadonlySet<string> {
  const places = new Set<string>();
  for (const host of fleet.hosts.values()) {
    if (inside.has(host)) continue;
    for (const name of names)
      if (!name.startsWith('ansible_') && host.vars.has(name)) places.add(placeKey(host, name));
  }
  return places;
}

function placeKey({ vars }: Host, name: string): string {
  const where = vars.where(name);
  return `${name} ${where === undefined ? '' : formatPlace(where)}`;
}
