/** The sections of `fleet help`, by what one wants to do. Each command is in one. */
export const topics: readonly { readonly title: string; readonly names: readonly string[] }[] = [
  {
    title: 'Create and update a cluster',
    names: ['try', 'init', 'plan', 'up', 'upgrade', 'rollback', 'kubeconfig', 'airgap'],
  },
  {
    title: 'Check, without changing anything',
    names: ['validate', 'ping', 'check', 'status', 'drift', 'certs'],
  },
  {
    title: 'Maintain a cluster',
    names: [
      'backup',
      'snapshot',
      'recover',
      'rotate',
      'restart',
      'reboot',
      'stop',
      'start',
      'repair',
      'worker',
    ],
  },
  { title: 'Remove nodes or a cluster', names: ['remove', 'reset'] },
  { title: 'Work on hosts, as with Ansible', names: ['run', 'play', 'inventory', 'facts'] },
  { title: 'Review plans and runs', names: ['show', 'report', 'history'] },
  { title: 'Learn about fleet', names: ['explain', 'doc', 'completion', 'licenses', 'help'] },
];

/** Commands that are easy to confuse, in the order of their first use, with the question that each answers. */
export const lookAlikes: readonly (readonly [name: string, question: string])[] = [
  ['validate', 'Is the inventory correct? Reads only local files.'],
  ['ping', 'Can fleet log in to the hosts and become root?'],
  ['check', 'Do the hosts meet the requirements of k3s?'],
  ['plan', 'What would `fleet up` change now?'],
  ['status', 'Are the nodes and workloads healthy?'],
  ['drift', 'Which differences from the inventory are new since the last check?'],
];
