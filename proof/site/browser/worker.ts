import { Live } from '../live.ts';
import { TOLD_STORIES } from '../scenarios.ts';
import { CALM, type Start } from '../start.ts';
import type { Answer, Question } from './messages.ts';
import { turn } from './turn.ts';

// Stack traces of the many errors that faults cause would cost more than all else.
Error.stackTraceLimit = 0;

let live = new Live(CALM, turn);

/** A story begins a second before its first sentence. */
function startOfStory(name: string): Start {
  const story = TOLD_STORIES.find((one) => one.name === name);
  if (story === undefined) throw new Error(`There is no story ${name}.`);
  const {
    schedule,
    isUnfenced,
    sentences: [first],
  } = story;
  const at = typeof first?.when === 'number' ? first.when - 1000 : CALM.at;
  return { schedule, actions: [], at, story: name, ...(isUnfenced ? { isUnfenced } : {}) };
}

async function answer(question: Question): Promise<Partial<Answer>> {
  switch (question.do) {
    case 'begin': {
      const { start: wanted } = question;
      const start = typeof wanted === 'string' ? startOfStory(wanted) : wanted;
      live = new Live(start, turn);
      return { start };
    }
    case 'go':
      return live.go(question.to).then(() => ({}));
    case 'step':
      return live.step(question.way).then(() => ({}));
    case 'obey':
      return live.obey(question.order).then((why) => (why === undefined ? {} : { why }));
    case 'details':
      return { details: live.details(question.part) };
    default:
      return question satisfies never;
  }
}

onmessage = async ({ data }: MessageEvent<Question>): Promise<void> => {
  const special = await answer(data).catch((error: unknown) => ({ why: String(error) }));
  const { now, start, told, sentences, broken } = live;
  const line = live.lastBefore(Infinity);
  postMessage({
    now,
    start,
    told,
    toTell: sentences.length,
    sentence: sentences[told - 1] ?? null,
    // Details are asked for beside the picture, which hears the news with its next question.
    news: data.do === 'details' ? [] : live.news(),
    line: line === undefined ? '' : `${line.who}: ${line.what}`,
    ...(broken === undefined ? {} : { broken: broken.message }),
    ...special,
  } satisfies Answer);
};
