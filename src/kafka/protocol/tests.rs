mod apis;
mod decode;
mod fetch;
mod fetches;
mod frames;
mod records;
mod second_opinion;
