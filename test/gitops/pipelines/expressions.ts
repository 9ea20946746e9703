/** The language of `if:` and `${{ }}` in workflows, as GitHub's own library evaluates it. */
import { data, Evaluator, Lexer, Parser } from '@actions/expressions';

/** What an expression may ask: `github`, `env`, `steps` … */
export type Contexts = Readonly<Record<string, unknown>>;

/** How the job is doing, for `success()`, `failure()`, `cancelled()` and `always()`. */
export type Outcome = 'success' | 'failure' | 'cancelled';

function evaluate(expression: string, contexts: Contexts, outcome: Outcome): data.ExpressionData {
  const answers = {
    success: outcome === 'success',
    failure: outcome === 'failure',
    cancelled: outcome === 'cancelled',
    always: true,
  };
  const functions = Object.entries(answers).map(([name, answer]) => ({
    name,
    minArgs: 0,
    maxArgs: 0,
    call: () => new data.BooleanData(answer),
  }));
  const parser = new Parser(new Lexer(expression).lex().tokens, Object.keys(contexts), functions);
  const context = JSON.parse(JSON.stringify(contexts), data.reviver) as data.Dictionary;
  return new Evaluator(
    parser.parse(),
    context,
    new Map(functions.map((each) => [each.name, each])),
  ).evaluate();
}

/** Whether a job or a step runs. */
export function holds(expression: string, contexts: Contexts, outcome: Outcome = 'success'): boolean {
  const result = evaluate(`!!(${expression})`, contexts, outcome);
  return result.coerceString() === 'true';
}

/** A value of the workflow, with its `${{ }}` filled in. */
export function filledIn(value: unknown, contexts: Contexts): string {
  return String(value).replaceAll(/\$\{\{(.*?)\}\}/g, (_, expression: string) =>
    evaluate(expression.trim(), contexts, 'success').coerceString(),
  );
}
