import { Embeddings } from '@langchain/core/embeddings';

const topics = ['run running runner shoes trail', 'rain wet weather umbrella jacket', 'light lamp dark night'].map((t) => t.split(' '));

// Topics is a fake embedding model. Each component of a text's vector measures how much the text is about one topic.
export class Topics extends Embeddings {
  constructor() { super({}); }

  async embedQuery(text) {
    const words = text.toLowerCase().split(/\W+/);
    return topics.map((topic) => 0.1 + words.filter((w) => topic.includes(w)).length);
  }

  async embedDocuments(texts) { return Promise.all(texts.map((t) => this.embedQuery(t))); }
}
