import type { Mapping } from '../generator/scene.ts';
import { caseOf, type Scenario, usedDocuments } from './scenario.ts';

/** Keys that a playbook can do without. Not `ignore_errors`, on which the exemptions rely. */
const optionalKeys = new Set(
  `check limit tags skipTags extra serial order throttle force_handlers any_errors_fatal max_fail_percentage vars vars_files pre_tasks roles
  tasks post_tasks handlers rescue always when notify listen changed_when failed_when check_mode run_once delegate_to delegate_facts register
  loop loop_control apply public allow_duplicates dependencies p v1 v2 r1_default r2_default r3_default r1_var r2_var r3_var`.split(
    /\s+/,
  ),
);

/** Lists whose entries can be removed. A file of tasks is one too. */
const listKeys = /^(?:plays|(?:pre_|post_)?tasks|roles|handlers|block|rescue|always|dependencies|.*\.yml)$/;

/** Removes parts of a scenario, the largest first, as long as it still shows a difference. */
export async function shrink(
  scenario: Scenario,
  stillDiffers: (smaller: Scenario) => Promise<boolean>,
): Promise<Scenario> {
  // The second pass removes what only the removed parts needed, such as handlers.
  return shrinkOnce(await shrinkOnce(scenario, stillDiffers), stillDiffers);
}

async function shrinkOnce(
  scenario: Scenario,
  stillDiffers: (smaller: Scenario) => Promise<boolean>,
): Promise<Scenario> {
  let smallest = scenario;
  // Trying a part again after each removal would take several times as long, and rarely succeeds.
  const needed = new Set<string>();
  for (;;) {
    const next = candidatesOf(smallest).find(({ part }) => !needed.has(part));
    if (next === undefined) return smallest;
    if (await stillDiffers(next.smaller)) smallest = next.smaller;
    else needed.add(next.part);
  }
}

interface Removal<Value> {
  /** Identifies the removed part, also after other removals. */
  readonly part: string;
  readonly smaller: Value;
}

function candidatesOf(scenario: Scenario): readonly Removal<Scenario>[] {
  const pruned = { ...scenario, documents: usedDocuments(scenario) };
  const reachable = {
    part: 'unreachable',
    smaller: {
      ...pruned,
      hasUnreachableHost: false,
      inventory: pruned.inventory.replace(/^.*=ssh .*\n/m, ''),
    },
  };
  return [
    ...(removalsFrom(pruned, '', '') as Removal<Scenario>[]),
    ...(pruned.hasUnreachableHost ? [reachable] : []),
  ]
    .map((removal) => ({ ...removal, size: JSON.stringify(caseOf(removal.smaller)).length }))
    .sort((a, b) => a.size - b.size);
}

function removalsFrom(value: unknown, key: string, path: string): readonly Removal<unknown>[] {
  if (Array.isArray(value)) return listKeys.test(key) ? removalsFromList(value, path) : [];
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([name, inner]) => {
    const { [name]: _, ...without } = value as Mapping;
    const part = `${path}/${name}`;
    return [
      ...(optionalKeys.has(name) ? [{ part, smaller: without }] : []),
      ...removalsFrom(inner, name, part).map((one) => ({
        ...one,
        smaller: { ...value, [name]: one.smaller },
      })),
    ];
  });
}

function removalsFromList(list: readonly Mapping[], path: string): readonly Removal<unknown>[] {
  return list.flatMap((entry, index) => {
    const part = `${path}/${entry.name ?? `${index} of ${list.length}`}`;
    const unwrapped = Array.isArray(entry.block) ? [list.toSpliced(index, 1, ...entry.block)] : [];
    return [
      { part, smaller: list.toSpliced(index, 1) },
      ...unwrapped.map((smaller) => ({ part: `${part} unwrapped`, smaller })),
      ...removalsFrom(entry, '', part).map((one) => ({
        ...one,
        smaller: list.with(index, one.smaller as Mapping),
      })),
    ];
  });
}
