import { HostVariables } from '../../ansible/inventory/host-variables.ts';
import type { Problem } from '../../core/errors.ts';
import type { Host } from '../../engine/fleet.ts';
import { placeOf } from '../../engine/written-value.ts';
import { inputIgnored } from './error-codes.ts';
import { type InputName, isInputName, operationInputs } from './operation-inputs.ts';
import type { SharedFindings } from './shared-findings.ts';
import { variableProblem } from './variable-problem.ts';

/** Warns of inventory variables with the name of an input. Not of `-e`, with which `fleet play` sets inputs. */
export function warnOfInputs(host: Host, findings: SharedFindings): void {
  if (!(host.vars instanceof HostVariables)) return;
  const { layers } = host.vars;
  for (const name of host.vars.names().filter(isInputName))
    for (const written of layers.flatMap((layer) => layer.get(name) ?? [])) {
      const problem = { ...ignoredInput(name, 'the inventory'), where: placeOf(written) };
      findings.report('warning', variableProblem(host, name, problem));
    }
}

export function ignoredInput(name: InputName, source: 'the inventory' | 'an extra variable'): Problem {
  return inputIgnored({ name, source, flag: operationInputs[name].flag });
}
