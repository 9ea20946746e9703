/** Maps former task names in the playbooks of `fleet up` to the current ones, because scripts pass them to `--start-at`. */
export const earlierTaskNames: ReadonlyMap<string, string> = new Map([
  ['Newest packages, and a reboot', 'Newest packages'],
  ['No k3s of the other role', 'Remove k3s of the previous role'],
  ['What runs well is kept', 'Keep the previous state for a rollback'],
  ['k3s release is here', 'Stage the k3s release'],
  ['Place in the cluster', 'Membership in the cluster'],
  ['A way back for the data', 'Save a snapshot before an upgrade'],
  ['Pods move away before an upgrade', 'Drain the node before an upgrade'],
  ["k3s' SELinux policy is in force", "Activate k3s' SELinux policy"],
  ['No earlier life in the cluster', 'Delete the old Node of a reinstalled host'],
  ['k3s runs with what is on disk', 'Start or restart k3s'],
  ['Pods may come again', 'Uncordon the node'],
  ['What now runs well is kept', 'Keep the working state for a rollback'],
  ['What ran well is put back', 'Restore the previous state'],
  ['The change has failed', 'Report the failure'],
  ['Lists of packages', 'Package lists'],
  ["Nodes know each other's names", 'Names of all nodes in /etc/hosts'],
  ['Memory can be limited', 'Memory cgroups'],
  ['Pods that may swap', 'Swap for pods'],
  ['Packages of kernel modules', 'Packages with kernel modules'],
  ['AppArmor has its parser', 'AppArmor parser'],
  ["SELinux has k3s' policy", 'SELinux policy of k3s'],
  ["SELinux has k3s' policy out of airgap_dir", 'SELinux policy of k3s from airgap_dir'],
  ['sudo finds k3s', 'Path of k3s for sudo'],
  ['No cloud agent changes routes', 'Keep cloud agents from changing routes'],
  ['Nothing is left of broken-off runs', 'Clean up after interrupted runs'],
  ['kubectl from here', 'kubectl on this machine'],
  ['Look first', 'Checks'],
  ['The folder has what every node needs', 'Check that the folder has the files for every node'],
  ['The release may follow the one that runs', 'Check the k3s release'],
  ['What a cluster keeps for its life is as it was', 'Check settings that cannot change'],
  ['The database elsewhere can be reached', 'Check the external database'],
  ['Nobody uses an API that the release takes away', 'Check for removed APIs in use'],
  ['No rotation of the authorities was broken off', 'Check for an unfinished rotation of the authorities'],
  ['Nothing keeps k3s from starting', 'Check the requirements of k3s'],
  ['No restore was broken off', 'Check for an unfinished restore'],
  ['Every node is a host of the inventory', 'Nodes that are missing from the inventory'],
]);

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
