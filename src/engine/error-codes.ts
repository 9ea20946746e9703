import { declareError } from '../core/declare-error.ts';

export const refused = declareError('REFUSED', {
  explanation:
    'A step has refused to act on a host, and has changed nothing. The step gives the reason and the fix.',
  message: ({ because }: { because: string; fix: string }) => because,
  fix: ({ fix }) => fix,
  example: { because: '/etc/motd is a directory', fix: 'Remove the directory, or choose another path.' },
});
