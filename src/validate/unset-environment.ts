import { HostVariables } from '../ansible/inventory/host-variables.ts';
import { blockOf } from '../ansible/jinja/template.ts';
import { type Read, readsOf } from '../ansible/jinja/template-reads.ts';
import { isTemplate } from '../ansible/jinja/template-text.ts';
import { isDict } from '../core/dict.ts';
import { type FleetError, usageError } from '../core/errors.ts';
import type { PathKey } from '../core/object-path.ts';
import { oncePer } from '../core/once-per.ts';
import { orElse } from '../core/or-else.ts';
import type { Host } from '../engine/fleet.ts';
import type { WrittenValue } from '../engine/written-value.ts';
import { entryPosition } from '../k3s/inventory/entry-position.ts';
import { SharedFindings } from '../k3s/inventory/shared-findings.ts';
import { variableNamed } from '../k3s/inventory/variables.ts';
import { environmentUnset } from './error-codes.ts';

/** A string with a template, and its path in the value of a variable. */
interface Template {
  readonly text: string;
  readonly keys: readonly PathKey[];
}

interface PlacedRead extends Read {
  readonly variable: string;
  readonly template: Template;
}

/** Warns of `lookup('env', NAME)` for an unset NAME, which gives an empty string, unless the inventory handles that case. */
export function unsetEnvironmentWarnings(hosts: readonly Host[]): readonly FleetError[] {
  const findings = new SharedFindings();
  for (const host of hosts) {
    const reads = readsOfHost(host);
    for (const read of reads) {
      const { kind, name, variable, template } = read;
      if (kind !== 'environment' || !isUnset(host, name) || isHandled(read, reads)) continue;
      const where = entryPosition(host, variable, { keys: template.keys, text: name });
      findings.report('warning', usageError({ ...environmentUnset({ variable, name }), where }));
    }
  }
  return findings.warnings;
}

function readsOfHost({ vars }: Host): readonly PlacedRead[] {
  if (!(vars instanceof HostVariables)) return [];
  const templates = vars.names().flatMap((variable) => {
    const written = vars.written(variable);
    return written === undefined ? [] : templatesOf(written).map((template) => ({ variable, template }));
  });
  if (!templates.some(({ template }) => /\benv\b/.test(template.text))) return [];
  return templates.flatMap((place) =>
    // Other checks report a template that cannot be parsed.
    readsOf(
      orElse(() => blockOf(place.template.text), []),
      (expression) => orElse(() => vars.evaluate(expression), undefined),
    ).map((read) => ({ ...read, ...place })),
  );
}

const templatesOf = oncePer(({ value }: WrittenValue): readonly Template[] => templatesIn(value, []));

function templatesIn(value: unknown, keys: readonly PathKey[]): readonly Template[] {
  if (typeof value === 'string') return isTemplate(value) ? [{ text: value, keys }] : [];
  const entries = Array.isArray(value) ? [...value.entries()] : isDict(value) ? Object.entries(value) : [];
  return entries.flatMap(([key, item]) => templatesIn(item, [...keys, key]));
}

/** False with `--no-programs`, which bars the lookup. */
function isUnset({ vars }: Host, name: string): boolean {
  const probe = vars.with({ environment_name: name });
  return orElse(() => probe.test("lookup('env', environment_name, default=false) is false"), false);
}

/** A fallback may also be where the value is used: elsewhere in the template, or in all templates that read its variable. */
function isHandled(read: PlacedRead, all: readonly PlacedRead[]): boolean {
  const guards = ({ kind, name, isGuarded, template }: PlacedRead): boolean =>
    isGuarded && template === read.template && name === (kind === 'variable' ? read.local : read.name);
  if (all.some(guards)) return true;
  // fleet reads its own variables without a template.
  if (variableNamed(read.variable) !== undefined) return false;
  const uses = all.filter(({ kind, name }) => kind === 'variable' && name === read.variable);
  return (
    uses.length > 0 &&
    uses.every(({ template }) => uses.some((use) => use.template === template && use.isGuarded))
  );
}
