import { styleText } from 'node:util';
import { visible } from '../core/terminal-text.ts';

/** The styles that fleet uses. Each returns its text unchanged if colour is off. */
export interface Palette {
  readonly bold: Style;
  readonly dim: Style;
  readonly red: Style;
  readonly green: Style;
  readonly yellow: Style;
  readonly cyan: Style;
}
export type Style = (text: string) => string;

export type ColorChoice = 'auto' | 'always' | 'never';

export interface ColorCircumstances {
  /** The value of `--color`. */
  readonly choice: ColorChoice;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Whether the output goes to a terminal. */
  readonly isTerminal: boolean;
}

/** Whether to use colour. The flag comes first, then NO_COLOR (https://no-color.org), FORCE_COLOR, and whether there is a terminal. */
export function wantsColor({ choice, env, isTerminal }: ColorCircumstances): boolean {
  if (choice !== 'auto') return choice === 'always';
  if (env.NO_COLOR !== undefined && env.NO_COLOR !== '') return false;
  if (env.FORCE_COLOR !== undefined) return env.FORCE_COLOR !== '0' && env.FORCE_COLOR !== 'false';
  return isTerminal && env.TERM !== 'dumb';
}

export function createPalette(enabled: boolean): Palette {
  const style =
    (format: keyof Palette): Style =>
    (text) =>
      // Otherwise Node would check the stream and the environment again.
      enabled && text !== '' ? styleText(format, text, { validateStream: false }) : text;
  return {
    bold: style('bold'),
    dim: style('dim'),
    red: style('red'),
    green: style('green'),
    yellow: style('yellow'),
    cyan: style('cyan'),
  };
}

/** Like `visible`, but keeps the escape sequences of a palette. */
export function visibleWithStyles(text: string): string {
  return text
    .split(/(\u001b\[(?:1|2|22|3[12369])m)/)
    .map((part, index) => (index % 2 === 0 ? visible(part) : part))
    .join('');
}
