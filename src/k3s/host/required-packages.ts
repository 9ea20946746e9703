import type { PackageState } from '../../ansible/facts/package.ts';
import { touchesOfUnit } from '../../ansible/facts/service.ts';
import { planPackages } from '../../ansible/steps/package-change.ts';

/**
 * Installs packages that k3s requires. An arbitrary package may change nearly every fact, but these add only their programs and
 * services, so check mode can decide the tasks after them.
 */
export function planRequiredPackages(
  packages: PackageState,
  names: readonly string[],
): ReturnType<typeof planPackages> {
  const plan = planPackages({ packages }, { names, state: 'present' });
  return plan.verdict === 'change'
    ? { ...plan, touches: names.flatMap((name) => touchesOfUnit(name)) }
    : plan;
}
