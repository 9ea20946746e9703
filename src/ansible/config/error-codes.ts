import { declareError } from '../../core/declare-error.ts';
import type { LookAlike } from '../../core/look-alikes.ts';
import { quote } from '../../core/shell.ts';

export const ansibleCfgInvalid = declareError('ANSIBLE_CFG_INVALID', {
  explanation:
    'ansible.cfg is not a valid INI file of at most 1 MiB. It is only a warning, because most commands do not need it.',
  message: ({ reason }: { reason: string }) =>
    `the file is invalid, so none of its settings is used: ${reason}`,
  fix: 'Correct the file; Ansible refuses it too.',
  example: { reason: 'a section is repeated' },
});

export const ansibleCfgUnreadable = ansibleCfgInvalid.variant({
  message: ({ message }: { message: string; fix?: string }) => `${message}, so none of its settings is used`,
  fix: ({ fix }) => fix,
  example: { message: 'ansible.cfg is larger than 1 MiB', fix: 'Check that this is the right file.' },
});

export const ansibleCfgLookAlike = ansibleCfgInvalid.variant({
  message: ({ what }: LookAlike) => `there is ${what} in this line, so its setting may be misread`,
  fix: ({ fix }) => fix,
  example: { at: 0, what: 'a no-break space (U+00A0)', fix: 'Replace it with a regular space.' },
});

export const ansibleCfgUnsafe = declareError('ANSIBLE_CFG_UNSAFE', {
  explanation: 'As Ansible does, fleet ignores an ansible.cfg in a directory that every user can write to.',
  message: 'ansible.cfg is not read, because the current directory is world-writable',
  fix: ({ directory, file }: { directory: string; file: string }) =>
    `Run chmod o-w ${quote(directory)}, or set ANSIBLE_CONFIG=${quote(file)} if you trust the file.`,
  example: { directory: '/mnt/c/cluster', file: '/mnt/c/cluster/ansible.cfg' },
});
