import { LoadedFleet } from '../../ansible/inventory/loaded-fleet.ts';
import { VaultText } from '../../ansible/inventory/vault-text.ts';
import { withSecretPlaces } from '../../ansible/jinja/secretly.ts';
import { hasTemplate } from '../../ansible/jinja/template-text.ts';
import { isDict } from '../../core/dict.ts';
import { type Redactor, Secret } from '../../core/secrets/secret.ts';
import { isSecretName } from '../../core/secrets/secret-places.ts';
import type { Fleet, Host } from '../../engine/fleet.ts';

/** Registers every secret of the inventory with the redactor, before anything is shown or sent, and the names that must stay readable. */
export function learnSecrets(fleet: Fleet, redactor: Redactor): void {
  const names = new Set([...fleet.hosts.keys(), ...fleet.groups.keys()]);
  // Hosts share the values of their groups: each value is examined once, templates once per host.
  const examinedByName = new Map<string, Set<unknown>>();
  const local = fleet instanceof LoadedFleet ? fleet.localhostsWithVars : [];
  for (const holder of [fleet, ...fleet.hosts.values(), ...local])
    learnFrom(holder, redactor, examinedByName, names);
  redactor.keepNames(names);
}

function learnFrom(
  { vars }: Pick<Host, 'vars'>,
  redactor: Redactor,
  examinedByName: Map<string, Set<unknown>>,
  names: Set<string>,
): void {
  for (const name of vars.names()) {
    names.add(name);
    const raw = vars.raw(name);
    const isTemplated = isSecretName(name) && hasTemplate(raw);
    const examined = examinedByName.get(name) ?? new Set();
    if (!examined.has(raw)) {
      examinedByName.set(name, examined.add(raw));
      learnValue(withSecretPlaces(name, raw), redactor);
    }
    if (!isTemplated) continue;
    try {
      learnValue(vars.get(name), redactor);
    } catch {
      // A broken template is reported when something needs the variable.
    }
  }
}

function learnValue(value: unknown, redactor: Redactor): void {
  if (value instanceof Secret) redactor.add(value);
  else if (value instanceof VaultText) {
    try {
      redactor.add(value.decrypt());
    } catch {
      // Without its password the text stays encrypted, so it cannot leak.
    }
  } else if (Array.isArray(value)) for (const item of value) learnValue(item, redactor);
  else if (isDict(value)) for (const item of Object.values(value)) learnValue(item, redactor);
}
