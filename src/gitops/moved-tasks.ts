/** Tasks of site.yml that have moved to another play, by their name. */
const movedTasks = new Map<string, { readonly from: readonly string[]; readonly to: string }>([
  ...['Charts of the airgap folder', 'Own manifests', 'Objects of removed manifests'].map(
    (task) => [task, { from: ['Servers'], to: 'Files of charts and manifests' }] as const,
  ),
  ...['Charts', 'Objects of own manifests'].map(
    (task) => [task, { from: ['kubectl on this machine'], to: 'Charts and manifests' }] as const,
  ),
  [
    "Check k3s' own add-ons",
    { from: ['kubectl on this machine', 'Charts and manifests'], to: 'Cluster DNS' },
  ],
]);

/** Saved plans and drift reports identify a task by its name and its play, which may have been another one when they were written. */
export function inCurrentPlay<Stored extends { readonly play: string; readonly task: string }>(
  stored: Stored,
): Stored {
  const moved = movedTasks.get(stored.task);
  return moved?.from.includes(stored.play) === true ? { ...stored, play: moved.to } : stored;
}
