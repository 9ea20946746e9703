import { declareError } from '../../core/declare-error.ts';
import { flagNeedsAll } from '../../core/error-codes.ts';
import { quote } from '../../core/shell.ts';

export const noHostSelected = declareError('NO_HOSTS', {
  explanation: 'The host pattern and the limit together select no host of the inventory.',
  message: ({ pattern, limit }: { pattern?: string; limit?: readonly string[] }) =>
    `no host is in ${[pattern, limit?.join(',')].filter((one) => one !== undefined).join(' and in ') || 'the inventory'}`,
  fix: 'See `fleet inventory --graph`.',
  example: { pattern: 'server', limit: ['node1'] },
});

export const playbookDirMissing = declareError('PLAYBOOK_DIR', {
  explanation:
    'The directory from which the group_vars and host_vars of a playbook are to be read does not exist.',
  message: ({ directory, setBy }: { directory: string; setBy: '--playbook-dir' | 'ANSIBLE_PLAYBOOK_DIR' }) =>
    `there is no directory ${directory}, which ${setBy} names`,
  fix: 'Specify the directory that contains the group_vars or host_vars of your playbook.',
  example: { directory: 'playbooks', setBy: 'ANSIBLE_PLAYBOOK_DIR' },
});

export const playbookDirWithPlaybook = flagNeedsAll.variant({
  message: ({ playbook }: { playbook: string }) =>
    `--playbook-dir is for commands without a playbook; the directory of ${playbook} is used instead`,
  fix: 'Leave out --playbook-dir.',
  example: { playbook: 'site.yml' },
});

export const varsNotRead = declareError('VARS_NOT_READ', {
  explanation:
    'A directory near the inventory has group_vars or host_vars that Ansible would read with a playbook there, but that may belong to another cluster. This is a warning.',
  message: ({ files }: { files: readonly string[]; directory: string; otherDirectory: string }) =>
    `fleet cannot determine whether these variables are for this cluster, and does not read them: ${files.join(', ')}`,
  fix: ({ directory, otherDirectory }) =>
    `Use --playbook-dir ${quote(directory)} to read them, or --playbook-dir ${quote(otherDirectory)} if they are for another cluster.`,
  library: {
    fix: ({ directory, otherDirectory }) =>
      `Set the environment variable ANSIBLE_PLAYBOOK_DIR to ${directory} to read them, or to ${otherDirectory} if they are for another cluster.`,
  },
  example: { files: ['playbooks/group_vars/all.yml'], directory: 'playbooks', otherDirectory: '.' },
});
