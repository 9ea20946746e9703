import { declareError } from '../../core/declare-error.ts';
import { quote } from '../../core/shell.ts';

export const ansibleCfgInvalid = declareError('ANSIBLE_CFG_INVALID', {
  explanation:
    'ansible.cfg is not a valid INI file. It is only a warning, because most commands do not need it.',
  message: ({ reason }: { reason: string }) =>
    `the file is invalid, so none of its settings is used: ${reason}`,
  fix: 'Correct the file; Ansible refuses it too.',
  example: { reason: 'a section is repeated' },
});

export const ansibleCfgUnsafe = declareError('ANSIBLE_CFG_UNSAFE', {
  explanation: 'As Ansible does, fleet ignores an ansible.cfg in a directory that every user can write to.',
  message: 'ansible.cfg is not read, because the current directory is world-writable',
  fix: ({ directory, file }: { directory: string; file: string }) =>
    `Run chmod o-w ${quote(directory)}, or set ANSIBLE_CONFIG=${quote(file)} if you trust the file.`,
  example: { directory: '/mnt/c/cluster', file: '/mnt/c/cluster/ansible.cfg' },
});
