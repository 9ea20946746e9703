import { declareError } from '../core/declare-error.ts';
import { jsonText } from '../core/whole-number.ts';

export const refused = declareError('REFUSED', {
  explanation:
    'A step has refused to act on a host, and has changed nothing. The step gives the reason and the fix.',
  message: ({ because }: { because: string; fix: string }) => because,
  fix: ({ fix }) => fix,
  example: { because: '/etc/motd is a directory', fix: 'Remove the directory, or choose another path.' },
});

export const variableType = declareError('VARIABLE_TYPE', {
  explanation: 'An inventory variable has a value of the wrong type or form.',
  message: ({ name, expected, value }: { name: string; expected: string; value: unknown }) => {
    const isDict = value !== null && typeof value === 'object';
    const kind = Array.isArray(value) ? 'a list' : isDict ? 'a dict' : jsonText(value);
    return `"${name}" must be ${expected}, not ${kind}`;
  },
  fix: ({ name }) => `Correct the value; \`fleet explain ${name}\` lists the valid ones.`,
  example: { name: 'api_port', expected: 'a whole number', value: 'https' },
});

export const noWaves = declareError('NO_WAVES', {
  explanation:
    'A play has `strategy: rolling`, which plans its waves from the state of a k3s cluster, and the inventory has no cluster.',
  message: ({ play }: { play: string }) =>
    `the play ${play} has strategy: rolling, which needs an inventory with a k3s cluster`,
  fix: 'Use an inventory with a cluster, or serial: 1.',
  example: { play: 'Patch the nodes' },
});
